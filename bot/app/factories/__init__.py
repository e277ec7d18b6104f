"""Functions that build services and their adapters from the configuration, for the server and the CLI."""
