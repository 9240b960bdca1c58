package level

import "fmt"

// Advice ends an error about a level that is too low. Most operators meet it just after a complete upgrade.
func Advice() string {
	return fmt.Sprintf("if all nodes are upgraded, wait up to %.0f minutes, and run `redoubt upgrade finalize` for a level above %d; level_held_by in the primary's INFO redoubt gives the time, or names the older nodes", Memory.Minutes(), Automatic)
}
