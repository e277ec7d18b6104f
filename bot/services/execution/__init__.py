"""Execution of approved requests: dispatching, retrying, running steps and following them on the nodes."""
