"""Alembic migrations for the bot's database."""
