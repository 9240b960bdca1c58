package condition

// Budget is something that a node's clients share, and wait for when it is used up.
type Budget struct {
	// WaitsFor continues "a client has waited for".
	WaitsFor string
	// Advice replaces that of ClientsWaiting. It fits with and without `redoubt server`.
	Advice string
}

// budgets are by the names in a node's report and metrics.
var budgets = map[string]Budget{
	"client_memory": {
		WaitsFor: "room in maxmemory-clients",
		Advice:   "Raise maxmemory-clients, or have fewer clients read or write large values at once.",
	},
	"write_replies": {
		WaitsFor: "other clients to read the replies to their writes, which hold half of maxmemory-clients",
		Advice:   "Look for paused workers, which have a large omem in CLIENT LIST. If they must pause, raise maxmemory-clients.",
	},
	"stored_replies": {
		WaitsFor: "relays to acknowledge large replies to writes",
		Advice:   "No setting raises this budget. Check the network to the relays and sidecars, and their CPU load, or make the jobs smaller.",
	},
	"commits": {
		WaitsFor: "etcd to commit earlier writes",
		Advice:   "No setting raises this budget. Check etcd's disks and network with `redoubt doctor`, or reduce the write load.",
	},
	"log_head": {
		WaitsFor: "room in the log head, which head-limit bounds",
		Advice:   "Writes outpace uploads to the bucket. Check its latency, reduce the write load, or raise head-limit.",
	},
}

// BudgetOf describes the budget with a name. known is false for one that a newer node reports, which gets general texts.
func BudgetOf(name string) (b Budget, known bool) {
	b, known = budgets[name]
	if !known {
		b = Budget{WaitsFor: "a shared budget", Advice: Of(ClientsWaiting).Advice}
	}
	return b, known
}
