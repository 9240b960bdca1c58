package engine

import (
	"github.com/redoubtdb/redoubt/data/command"
)

// helloSecret hides who logs in, the password, and everything from the first word on that is out of
// place: a request that is refused has a password, too.
func helloSecret(args [][]byte) func(i int) bool {
	shown := make([]bool, len(args))
	shown[0] = true
	if len(args) > 1 && len(args[1]) == 1 { // the protocol's version
		shown[1] = true
	options:
		for i := 2; i+1 < len(args); {
			switch {
			case command.EqualFold(args[i], "AUTH"):
				shown[i] = true
				i += 3
			case command.EqualFold(args[i], "SETNAME"):
				shown[i], shown[i+1] = true, true
				i += 2
			default:
				break options
			}
		}
	}
	return func(i int) bool { return !shown[i] }
}
