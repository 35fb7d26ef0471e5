ALTER TABLE subscriptions ADD COLUMN held_events bigint[] NOT NULL DEFAULT '{}';
COMMENT ON COLUMN subscriptions.held_events IS 'events before told_position that wait for a launch or a stop';
