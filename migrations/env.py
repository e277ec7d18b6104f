"""Run migrations on the caller's connection, inside its transaction."""

from __future__ import annotations

from alembic import context

# The caller supplies the live schema, which only autogenerate uses: migrations never import the application.
attributes = context.config.attributes
context.configure(
    connection=attributes["connection"],
    target_metadata=attributes.get("target_metadata"),
    include_object=attributes.get("include_object"),
)
with context.begin_transaction():
    context.run_migrations()
