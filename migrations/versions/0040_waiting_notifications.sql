ALTER TABLE subscriptions ADD COLUMN waiting_since timestamptz;
COMMENT ON COLUMN subscriptions.waiting_since IS 'when it last began to wait for checks under way';

-- A notification finds the domains whose last check is not believed without reading each one's.
CREATE INDEX fetches_shrunk ON fetches (id) WHERE shrunk;
