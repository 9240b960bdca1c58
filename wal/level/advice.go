package level

import "fmt"

// Advice ends an error about a level that is too low. Most operators meet it just after a complete upgrade.
func Advice() string {
	return fmt.Sprintf("if all nodes are upgraded, wait up to %.0f minutes, and run `redoubt upgrade finalize`; level_held_by in the primary's INFO redoubt gives the time, or names the older nodes", Memory.Minutes())
}

// AdviceBelowOldest ends an error about a cluster that is held below Oldest.
func AdviceBelowOldest(cluster string) string {
	return fmt.Sprintf("with all its nodes on release 880de4ed, run `redoubt upgrade finalize --cluster %s`, in both regions if it has two", cluster)
}
