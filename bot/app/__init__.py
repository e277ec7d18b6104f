"""The running application: construction of services and adapters, lifecycle, logging and HTTP."""
