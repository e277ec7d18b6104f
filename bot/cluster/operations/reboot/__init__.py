"""Take one node out of service and put it back, for `reboot`, `update` and `return`.

`plan` orders the steps of `gates`, `guests`, `boot` and Ceph.
"""
