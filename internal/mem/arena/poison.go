package arena

// PoisonFlag is the linker flag that turns poisoning on without the race detector:
// go test -ldflags=PoisonFlag. Unlike a build tag, it has nothing compiled again.
const PoisonFlag = "-X=github.com/redoubtdb/redoubt/internal/mem/arena.poisonFlag=on"

var (
	poisonFlag string
	poisoning  = raceEnabled || poisonFlag != ""
)

// Poisoning reports whether Reclaim overwrites what was freed.
func Poisoning() bool { return poisoning }
