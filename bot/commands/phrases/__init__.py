"""Match a line that is not a command, such as `any updates?` or `ceph -s`, to the commands that it may mean."""
