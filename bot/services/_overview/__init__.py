"""`overview`: all clusters on one screen."""
