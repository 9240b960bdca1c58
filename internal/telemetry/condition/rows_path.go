package condition

// pathRows are the failures on an application's path to its data.
var pathRows = []Row{}
