package condition

// riskRows are risks that applications do not notice yet.
var riskRows = []Row{}
