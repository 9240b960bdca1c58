package insight

import "time"

// Outcome is what would happen to a new client and its write. It labels a metric.
type Outcome string

// The outcomes that are no failure.
const (
	Accepted  Outcome = "ok"
	Standby   Outcome = "standby"   // writes belong in the other region
	Importing Outcome = "importing" // writes belong on the import's source
	// Unknown means that a node or relay is too old to be asked, or does not know the caller's key.
	Unknown Outcome = "unknown"
)

// The refusals of a node.
const (
	MaxClients    Outcome = "max_clients"
	OutOfMemory   Outcome = "out_of_memory"
	LogFull       Outcome = "log_full"
	WritesStopped Outcome = "writes_stopped" // by an export
	ImportStalled Outcome = "import_stalled" // an import is unfinished, and no importer is connected
	Paused        Outcome = "paused"
	BusyScript    Outcome = "busy_script"
	Busy          Outcome = "busy" // a slow command has the engine
	Loading       Outcome = "loading"
	NoPrimary     Outcome = "no_primary"
	Refused       Outcome = "refused" // for any other reason
)

// ImportSourceLost is the refusal of a node whose importer is connected, but has lost the link to a source.
const ImportSourceLost Outcome = "import_source_lost"

// SourceLostClient is the name of a connection that an importer keeps open to each primary while it has lost the link
// to a source. Older nodes take it for any other client.
const SourceLostClient = "redoubt-import-source-lost"

// The failures on the way to a node.
const (
	Down             Outcome = "down"        // the port is closed or silent, or belongs to another program
	Unreachable      Outcome = "unreachable" // the relay answers, and cannot reach the node
	RelayFull        Outcome = "relay_full"
	Certificate      Outcome = "certificate"       // it lacks the name, or is not signed by the cluster's CA
	CertificateDates Outcome = "certificate_dates" // it is not valid now, by the caller's clock
)

// Fails reports whether an application is known to fail.
func (o Outcome) Fails() bool {
	return o != "" && o != Accepted && o != Standby && o != Importing && o != Unknown
}

// OnTheWay reports whether a client fails before a node can decide on it.
func (o Outcome) OnTheWay() bool {
	return o == Down || o == Unreachable || o == RelayFull || o == Certificate || o == CertificateDates
}

// Verdict is an Outcome with its explanation. It never holds keys, values or clients' addresses.
type Verdict struct {
	Outcome Outcome `json:"outcome"`
	Detail  string  `json:"detail,omitempty"`
	// For is how long every check has failed, or has been Unknown. A Streak sets it.
	For time.Duration `json:"for_ns,omitempty"`
}

// Streak measures Verdict.For. The zero value is ready.
type Streak struct {
	since   time.Time
	unknown bool
}

// Add takes the verdict of a check that ran between two times, and returns it with its duration.
func (s *Streak) Add(v Verdict, began, ended time.Time) Verdict {
	unknown := v.Outcome == Unknown
	if !unknown && !v.Outcome.Fails() {
		*s = Streak{}
		return v
	}
	if s.since.IsZero() || s.unknown != unknown {
		*s = Streak{began, unknown}
	}
	v.For = ended.Sub(s.since)
	return v
}

// ProbeAnswer is the answer of a node or relay to a probe.
type ProbeAnswer struct {
	Verdict
	// Stranger comes with Unknown if the caller's key is not in etcd, as far as the node knows.
	Stranger bool `json:"stranger,omitempty"`
	// RelayFailures counts the connections that the relay's port has refused or closed abnormally.
	RelayFailures uint64 `json:"relay_failures,omitempty"`
}

// RateWindow is the shortest time over which a SustainedRate compares a counter.
const RateWindow = 8 * time.Second

// SustainedRate is the lowest rate of a counter in three consecutive windows. So a burst, as in a crash, counts for
// nothing even if it falls into two of them. The zero value is ready.
type SustainedRate struct {
	at    time.Time
	total uint64
	rates [3]float64
}

// Add takes a reading of the counter, and returns the rate per minute.
func (r *SustainedRate) Add(total uint64, now time.Time) float64 {
	switch elapsed := now.Sub(r.at); {
	case r.at.IsZero() || total < r.total:
		*r = SustainedRate{at: now, total: total}
	case elapsed >= RateWindow:
		*r = SustainedRate{now, total, [...]float64{r.rates[1], r.rates[2], float64(total-r.total) / elapsed.Minutes()}}
	}
	return min(r.rates[0], r.rates[1], r.rates[2])
}
