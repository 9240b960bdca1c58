package recovery

import (
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

// Loss says whether a recovery has lost acknowledged writes.
type Loss string

// The values of Loss.
const (
	NoLoss       Loss = "none"
	PossibleLoss Loss = "possible"
	CertainLoss  Loss = "certain"
)

// silent returns the nodes that are named in the answers and have not answered themselves.
func silent(answers []rescue.Report) (nodes []string) {
	for _, a := range answers {
		for _, peer := range a.Peers {
			if !slices.ContainsFunc(answers, func(r rescue.Report) bool { return r.Node == peer }) {
				nodes = append(nodes, peer)
			}
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// doubt says why writes beyond the nodes' answers may have been acknowledged, or returns "". Only a primary knows its
// last commits, and any node that is silent may have succeeded it. epoch is the newest one known from elsewhere.
func doubt(answers []rescue.Report, epoch int64) string {
	for _, a := range answers {
		epoch = max(epoch, a.Epoch)
	}
	switch missing := silent(answers); {
	case len(answers) == 0:
		return "no running node has answered"
	case !slices.ContainsFunc(answers, func(r rescue.Report) bool { return r.Led == epoch && epoch > 0 }):
		return "the last primary has not answered, and may have been ahead of its replicas"
	case len(missing) > 0:
		return "all writes of the last known primary are saved, but " + strings.Join(missing, ", ") + " did not answer and could have succeeded it"
	}
	return ""
}
