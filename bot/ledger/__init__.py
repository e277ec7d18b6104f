"""The audit ledger's cryptography, query types and export formats. Its SQL storage is in `bot.store.ledger`.

Keep this file free of imports: `batch_verify` worker processes load it and must start quickly.
"""
