"""The stored audit ledger: appending, signing, querying, exporting, pruning and verifying it."""
