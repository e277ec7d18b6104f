"""Power off a whole cluster and bring it back: the record, facts and steps that both directions share."""
