"""Redfish and IPMI access to the BMCs of the nodes, through pyghmi."""
