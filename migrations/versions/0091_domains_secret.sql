-- A spreadsheet can load a list's table of domains too. Existing links do not open that table.

ALTER TABLE offer_links ADD COLUMN domains_secret text;

CREATE UNIQUE INDEX offer_links_by_domains_secret
    ON offer_links (sha256(decode(domains_secret, 'escape')));

COMMENT ON TABLE offer_links IS
    'One row is a user''s secret links from which a list''s offers and its table of domains can be'
    ' downloaded as CSV, without signing in.';
COMMENT ON COLUMN offer_links.secret IS 'The secret token in the URL of the offers.';
COMMENT ON COLUMN offer_links.domains_secret IS
    'The secret token in the URL of the table of domains. Null if the user has only a link to the'
    ' offers.';
