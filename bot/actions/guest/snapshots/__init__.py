"""`guest snapshot`, `rollback` and `delsnapshot`."""
