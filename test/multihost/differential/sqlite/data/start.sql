create table if not exists starts (n); insert into starts values (1);
