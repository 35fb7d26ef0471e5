"""The database, embedded servers, HTTP and mail."""
