"""Plan a rollout and its children, fit it among the cluster's others, and describe it. `bot.services.rollouts` runs it."""
