// Package etcdpick chooses the etcd member that a request goes to: each in turn, as
// etcd's client does by itself, but for those that do not answer.
//
// A member can take requests and answer none, though its connection is well and it
// knows of a leader: one whose messages do not reach the other members hears of all
// that happens and forwards every request into the void. With members in turn, each
// third request would wait for its time to be over, for as long as that lasts; a
// lease of two seconds does not survive two renewals that go there.
//
// # The rule
//
// A member that lets a request's time run out, or that says itself that it cannot
// serve it, is left out for a while: [firstPause], twice as long each time that it
// happens again, [longestPause] at most. When that is over one request is sent to it;
// it is back when that one is answered. When all members are left out, none is: then
// it is etcd that does not answer and not a member. A watch never ends by itself: whoever
// misses something on it says so ([Stream.Silent]), and its member is left out as well.
//
// # Requests in a hurry
//
// A member that does not lead passes a write on to the one that does, and hears of its commit after that
// one: a round trip more. So appends ([Hurry]) go to the member that has answered them soonest, unless
// it is left out. Now and then one tries another member, which finds a new leader without asking who it is.
// These trials become rarer while they lose, until etcd has an election. If the favourite is slow then, they follow at once.
//
// # Hedged requests
//
// A lease renewal cannot wait for a timeout. It is repeated while the first attempt is still pending, and a
// [Rotation] sends each attempt to the next member.
//
// # Buffers
//
// [DialOptions] also make a client encode and decode its messages in reused memory. See [ResponseBuffer].
//
// # Probes
//
// A status request ([Probe]) goes to the member that it names, and does not affect the choice for other requests.
//
// The decisions are in members and quickest, pure functions of the time; the rest is what gRPC
// asks of a balancer (google.golang.org/grpc/balancer/base).
package etcdpick
