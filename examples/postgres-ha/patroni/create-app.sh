#!/bin/sh
# Creates the application's user and database. Patroni runs this once, with a connection string as the argument.
exec psql --dbname "$1" --set ON_ERROR_STOP=1 <<'SQL'
\getenv password APP_PASSWORD
CREATE USER app PASSWORD :'password';
CREATE DATABASE app OWNER app;
SQL
