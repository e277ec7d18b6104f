"""Functions that build services and their adapters from the configuration, for the server and the CLI.

`base` builds the clusters and the command processor, and `allowed_reads` the list that their reads are checked against.
`health_watch` gives commands and the health watch the record of open measures and the heartbeats.
"""
