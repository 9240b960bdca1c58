package discovery

import (
	"net"
	"slices"
)

// maxAddresses limits the announced addresses that are watched, and the addresses of one seed.
const maxAddresses = 64

// address is where a node may be.
type address struct {
	dial string // host:port
	name string // that its certificate must list
}

func announced(hostPort string) address { return address{dial: hostPort, name: hostOf(hostPort)} }

func hostOf(hostPort string) string {
	host, _, _ := net.SplitHostPort(hostPort) // a malformed address fails when it is dialed
	return host
}

// answer is the last View of a watch that is open.
type answer struct {
	View
	from   address
	remote string // IP:port
}

// knowledge is what follows from the answers so far.
type knowledge struct {
	cluster   Cluster
	nodes     []address // announced
	primary   answer    // Leads is 0 if there is none
	answering int       // watches of the cluster
	settled   bool      // the seeds are not needed

	relays      []answer // of the seeds that forward clients to the primary, while that is not known
	primaryHost string   // IP address of the last primary that was known
}

// next returns the knowledge after a change of the seeds or the answers.
func (k knowledge) next(seeds []address, answers []answer) knowledge {
	now := knowledge{cluster: chooseCluster(k.cluster, seeds, answers)}
	answers = slices.DeleteFunc(slices.Clone(answers), func(a answer) bool { return a.Cluster != now.cluster || a.Cluster.ID == "" })
	now.answering = len(answers)
	for _, a := range answers {
		for _, n := range a.Nodes {
			now.add(announced(n))
		}
	}
	for _, a := range answers { // a seed may be a load balancer, so an announced address wins a tie
		if a.Leads > now.primary.Leads || a.Leads == now.primary.Leads && slices.Contains(now.nodes, a.from) {
			now.primary = a
		}
	}
	if now.primary.Leads == 0 {
		for _, n := range k.nodes { // any of them may come back as the primary
			now.add(n)
		}
		now.relays = slices.DeleteFunc(answers, func(a answer) bool { return !a.Forwards || !slices.Contains(seeds, a.from) })
		now.primaryHost = k.primaryHost
		return now
	}
	now.primaryHost = hostOf(now.primary.remote)
	now.settled = slices.Contains(now.nodes, now.primary.from) && !slices.ContainsFunc(now.nodes, func(n address) bool {
		return !slices.ContainsFunc(answers, func(a answer) bool { return a.from == n })
	})
	return now
}

func (k *knowledge) add(a address) {
	if len(k.nodes) < maxAddresses && !slices.Contains(k.nodes, a) {
		k.nodes = append(k.nodes, a)
	}
}

// chooseCluster keeps the known cluster while any of its nodes answers. Otherwise a seed may replace it with one of
// the same name, as after a recovery.
func chooseCluster(known Cluster, seeds []address, answers []answer) Cluster {
	if known.ID != "" && slices.ContainsFunc(answers, func(a answer) bool { return a.Cluster == known }) {
		return known
	}
	for _, a := range answers {
		if a.Cluster.ID != "" && slices.Contains(seeds, a.from) && (known.ID == "" || a.Cluster.Name == known.Name) {
			return a.Cluster
		}
	}
	return known
}

// watched returns the addresses that need a watch.
func (k knowledge) watched(seeds []address) []address {
	if k.settled {
		return k.nodes
	}
	return slices.Concat(k.nodes, seeds)
}
