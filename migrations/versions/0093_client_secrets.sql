-- A spreadsheet can load a short table for one client of a list. Existing links open no such table.

ALTER TABLE offer_links ADD COLUMN client_secrets jsonb NOT NULL DEFAULT '{}';
ALTER TABLE offer_links ALTER COLUMN secret DROP NOT NULL;

COMMENT ON TABLE offer_links IS
    'One row is a user''s secret links from which a list''s offers, its table of domains and the'
    ' tables for its clients can be downloaded as CSV, without signing in.';
COMMENT ON COLUMN offer_links.secret IS
    'The secret token in the URL of the offers. Null if the user has only links for clients.';
COMMENT ON COLUMN offer_links.domains_secret IS
    'The secret token in the URL of the table of domains. Null if the user has no such link.';
COMMENT ON COLUMN offer_links.client_secrets IS
    'The secret tokens in the URLs of the clients'' tables, as a JSON object whose keys are the'
    ' clients'' domains. A client that has no key has no such URL.';
