"""Failed tasks that no later success has resolved."""
