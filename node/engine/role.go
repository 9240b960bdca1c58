package engine

// Role is what a node is to its shard at a moment.
type Role uint8

const (
	// Loading: the data is being read from object storage and the log.
	Loading Role = iota
	// Replica: follows the log.
	Replica
	// Primary: holds the shard's leader key and writes the log.
	Primary
)

func (r Role) String() string {
	switch r {
	case Loading:
		return "loading"
	case Replica:
		return "replica"
	case Primary:
		return "primary"
	}
	return "unknown"
}
