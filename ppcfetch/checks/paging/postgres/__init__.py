"""Store the ad archive's pages in PostgreSQL, under the job's lease. Start at `page_write`."""
