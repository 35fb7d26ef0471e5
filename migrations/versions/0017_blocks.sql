-- What the rate limit must not forget when Redis is emptied.

CREATE TABLE blocks (
    egress text NOT NULL,
    of_previews boolean NOT NULL,
    strikes integer NOT NULL,
    rest_until timestamptz NOT NULL,
    tried_at timestamptz,
    lifted_at timestamptz,
    reason text NOT NULL,
    CONSTRAINT blocks_pkey PRIMARY KEY (egress, of_previews)
);
COMMENT ON TABLE blocks IS 'the latest block of each egress, for searches and for previews';
COMMENT ON COLUMN blocks.strikes IS 'blocks in a row, without a good day in between';
COMMENT ON COLUMN blocks.tried_at IS 'when one request was allowed to find out whether it is over';
COMMENT ON COLUMN blocks.lifted_at IS 'when such a request was answered';

CREATE TABLE request_count (
    only_row boolean DEFAULT true NOT NULL CONSTRAINT request_count_only_row CHECK (only_row),
    day date NOT NULL,
    requests bigint NOT NULL,
    CONSTRAINT request_count_pkey PRIMARY KEY (only_row)
);
COMMENT ON TABLE request_count IS 'requests of the latest day in UTC, for the daily budget';
