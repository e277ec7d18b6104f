"""`guest backup`: one vzdump task on each node, which the bot follows without holding the cluster."""
