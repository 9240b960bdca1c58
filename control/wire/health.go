package wire

import (
	"cmp"
	"slices"
	"time"
)

// Severity is how much a condition matters. As a state, it is the highest severity of some conditions.
type Severity string

// The severities, in ascending order.
const (
	SeverityOK       Severity = "ok"       // checked, and without conditions
	SeverityUnknown  Severity = "unknown"  // a report is missing or old
	SeverityWarning  Severity = "warning"  // it works, with less margin than it should have
	SeverityCritical Severity = "critical" // it does not work, or data is at risk
)

// Compare orders severities as cmp.Compare does.
func (s Severity) Compare(other Severity) int {
	order := []Severity{SeverityOK, SeverityUnknown, SeverityWarning, SeverityCritical}
	return cmp.Compare(slices.Index(order, s), slices.Index(order, other))
}

// Condition is something that needs an operator's attention. Without Cluster and Machine, it concerns the installation.
type Condition struct {
	Code     string    `json:"code"`
	Severity Severity  `json:"severity"`
	Cluster  string    `json:"cluster,omitempty"`
	Machine  string    `json:"machine,omitempty"`
	Part     string    `json:"part,omitempty"` // such as a shard, a node or a directory
	Since    time.Time `json:"since"`
	Message  string    `json:"message"`
	Advice   string    `json:"advice"`
	Runbook  string    `json:"runbook,omitempty"` // a section of the documentation, as in docs/operating/runbooks.md#noquorum
}

// StateOf returns the highest severity among conditions.
func StateOf(conditions []Condition) Severity {
	state := SeverityOK
	for _, c := range conditions {
		if c.Severity.Compare(state) > 0 {
			state = c.Severity
		}
	}
	return state
}

// Health is the result of one check of all machines and clusters.
type Health struct {
	State      Severity        `json:"state"`
	Checked    time.Time       `json:"checked"`
	Conditions []Condition     `json:"conditions"` // the most severe first
	Machines   []MachineHealth `json:"machines"`   // empty without `redoubt server`
	Clusters   []ClusterHealth `json:"clusters"`
	// Pending have not lasted long enough to count. One check passes them to the next, and the API omits them.
	Pending []Condition `json:"-"`
}

// MachineHealth describes a machine of `redoubt server`.
type MachineHealth struct {
	Name         string    `json:"name"`
	State        Severity  `json:"state"`
	Address      string    `json:"address"`
	AZ           string    `json:"az"`
	Role         string    `json:"role"`   // voter, learner or worker
	Status       string    `json:"status"` // ready, waiting, down or removing
	Version      string    `json:"version,omitempty"`
	Certificates time.Time `json:"certificates_expire,omitzero"`
	Disks        []Disk    `json:"disks,omitempty"`
	// ClockOffset is by how many seconds its clock was ahead of Health.Checked, or behind if negative.
	ClockOffset int64 `json:"clock_offset_seconds,omitempty"`
}

// Disk is a file system that a machine writes to.
type Disk struct {
	Path  string `json:"path"`
	Free  int64  `json:"free_bytes"`
	Total int64  `json:"total_bytes"`
	Error string `json:"error,omitempty"` // why the sizes are unknown
	// ReadOnly is set if the file system refuses all writes, as it does after an I/O error.
	ReadOnly bool `json:"read_only,omitempty"`
}

// ClusterHealth describes a managed cluster. It is not checked while it is being created or deleted.
type ClusterHealth struct {
	Name   string   `json:"name"`
	State  Severity `json:"state"`
	Status string   `json:"status"` // as in spec.ClusterStatus
}

// Where returns the conditions that match.
func (h Health) Where(match func(Condition) bool) []Condition {
	return slices.DeleteFunc(slices.Clone(h.Conditions), func(c Condition) bool { return !match(c) })
}

// OfCluster returns a cluster's state and conditions. A cluster that is not listed is unknown.
func (h Health) OfCluster(name string) (Severity, []Condition) {
	if i := slices.IndexFunc(h.Clusters, func(c ClusterHealth) bool { return c.Name == name }); i >= 0 {
		return h.Clusters[i].State, h.Where(func(c Condition) bool { return c.Cluster == name })
	}
	return SeverityUnknown, nil
}

// OfMachine is OfCluster for a machine.
func (h Health) OfMachine(name string) (Severity, []Condition) {
	if i := slices.IndexFunc(h.Machines, func(m MachineHealth) bool { return m.Name == name }); i >= 0 {
		return h.Machines[i].State, h.Where(func(c Condition) bool { return c.Machine == name })
	}
	return SeverityUnknown, nil
}
