package condition

// checkRows are the conditions that need the facts that `redoubt doctor` gathers.
var checkRows = []Row{}
