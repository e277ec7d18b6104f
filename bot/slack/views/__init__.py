"""Block Kit rendering of cards, modals and the Home tab, and the data they show. Nothing here sends to Slack."""
