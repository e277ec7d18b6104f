"""The bot's working state: requests, the inbox, cards, drafts, jobs and health snapshots."""
