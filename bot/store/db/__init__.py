"""Database foundations: connections, tables, triggers, the clock, and the outbox that all layers write to."""
