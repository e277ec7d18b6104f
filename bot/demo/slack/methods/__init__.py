"""The simulated Web API methods, one module per method family."""
