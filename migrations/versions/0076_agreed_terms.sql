ALTER TABLE watch_agreements ADD COLUMN goes_first boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN watch_agreements.goes_first IS 'the check may delay the other watches of this watcher; releases before 0.12.0 promised that it would not';
