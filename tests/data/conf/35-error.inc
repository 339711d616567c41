incoming_tsig = { name = ""; key = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="; };
wrokers = 3;
