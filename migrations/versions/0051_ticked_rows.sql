-- An unconfirmed row is in a report only if its key is here. Earlier links have NULL, and all rows.

ALTER TABLE reports ADD COLUMN ticked text[];
