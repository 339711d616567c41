workers = 3;
user = ;
