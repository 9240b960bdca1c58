package rolemove

import (
	"fmt"
	"strings"
)

// Result is what a machine has found when it tried a path. It is empty if the attempts disagree, or none was made.
type Result string

// The results.
const (
	Works Result = "works"
	Fails Result = "fails"
)

// Paths are the results of a trial that all machines run at the same time.
type Paths struct {
	Bucket Result            `json:"bucket,omitempty"`
	Ports  map[string]Result `json:"ports,omitempty"` // TCP connections, by address
}

// ControlPlane is one machine's part in the control plane: it may lead, and runs jobs. Its comparison is [LostBucket].
func ControlPlane(machine string) Role { return Role("control-plane/" + machine) }

// OfControlPlane returns the facts of that role from a trial on all machines.
func OfControlPlane(machine string, reports []Report) Facts {
	return Among(reports, ControlPlane(machine), machine, LostBucket)
}

// LostBucket is the Comparison of two machines' access to the bucket.
func LostBucket(machine, other Report) string {
	if machine.Bucket != Fails || other.Bucket != Works {
		return ""
	}
	return fmt.Sprintf("%s cannot read the bucket, but %s can", machine.Machine, other.Machine)
}

// UnreachableSuccessor is Unreachable before a planned failover, where a refusal does no harm. A machine reaches its own
// ports through any filter. So if all others that answer fail, one of them is enough, as it must be with two left.
func UnreachableSuccessor(reports []Report, port string) string {
	by := byResult(reports, port)
	if len(reports) > 2 && len(by[Works]) == 1 && len(by[Fails]) == 1 {
		return fmt.Sprintf("%s cannot connect to %s", by[Fails][0], port)
	}
	return Unreachable(reports, port)
}

func byResult(reports []Report, port string) map[Result][]string {
	by := map[Result][]string{}
	for _, r := range reports {
		by[r.Ports[port]] = append(by[r.Ports[port]], r.Machine)
	}
	return by
}

// Unreachable returns the evidence that two machines cannot connect to a port, and that they outnumber those that can.
func Unreachable(reports []Report, port string) string {
	by := byResult(reports, port)
	if len(by[Fails]) < witnesses || len(by[Fails]) <= len(by[Works]) {
		return ""
	}
	return fmt.Sprintf("%s cannot connect to %s", strings.Join(by[Fails], " and "), port)
}
