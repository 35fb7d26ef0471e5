CREATE TABLE logos (
    user_id bigint PRIMARY KEY REFERENCES users ON DELETE CASCADE,
    secret uuid NOT NULL UNIQUE DEFAULT gen_random_uuid(),
    body bytea NOT NULL,
    uploaded_at timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE logos IS 'the picture on all client reports of a person';
COMMENT ON COLUMN logos.secret IS 'in its address; a new logo gets a new one';
COMMENT ON COLUMN logos.body IS 'WebP that we have encoded, never the uploaded file';
