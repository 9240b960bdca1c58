package etcdpick

import "context"

type probeKey struct{}

// Probe returns a context whose request goes to the n-th connected member, counted cyclically, even if that is left
// out. Its outcome is not recorded: a member that answers a status request may still be unable to serve any other.
func Probe(ctx context.Context, n int) context.Context { return context.WithValue(ctx, probeKey{}, n) }
