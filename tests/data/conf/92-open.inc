
/* note
