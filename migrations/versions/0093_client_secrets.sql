-- A spreadsheet can load a short table for one client of a list. Existing links open no such table.

ALTER TABLE offer_links ADD COLUMN client_secrets jsonb NOT NULL DEFAULT '{}';

COMMENT ON TABLE offer_links IS
    'One row is a user''s secret links from which a list''s offers, its table of domains and the'
    ' tables for its clients can be downloaded as CSV, without signing in.';
COMMENT ON COLUMN offer_links.client_secrets IS
    'The secret tokens in the URLs of the clients'' tables, as a JSON object whose keys are the'
    ' clients'' domains. A client that has no key has no such URL.';
