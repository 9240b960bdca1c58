package sentinel

import (
	"slices"
	"strings"
)

// event is what is published on a channel, in words for clients without and with TLS.
type event struct {
	channel        string
	plain, overTLS string
}

// switched is the channel on which a new primary is told.
const switched = "+switch-master"

// history is what subscribers know.
type history struct {
	name string // of the cluster
	self string // id of the node that tells
	view View   // the last one
	led  *Node  // who has led last; nil: nobody was heard of
	down bool   // they were told that it is gone
}

// next takes what the node knows now and returns what is new for subscribers, in Redis's order: a
// new primary, then its replicas. Some clients hear of a new primary by those alone, so that after a
// switch all are told anew if none is new; not otherwise, as node-redis begins anew with each.
func (h *history) next(now View) []event {
	if now.Primary == nil {
		// Events about replicas name their primary, so they wait for it.
		if h.led == nil || h.down || now.has(h.led.ID) {
			return nil
		}
		h.down = true
		return []event{h.say("+sdown", h.master), h.say("+odown", func(t bool) string { return h.master(t) + " #quorum 1/1" })}
	}
	var events []event
	old, before, p := h.view, h.led, *now.Primary
	another := before != nil && (before.Address != p.Address || before.TLSAddress != p.TLSAddress)
	h.view, h.led = now, &p
	switch {
	case another:
		events = append(events, h.say(switched, func(t bool) string {
			from, to := before.address(t), p.address(t)
			return strings.Join([]string{h.name, from.host, from.port, to.host, to.port}, " ")
		}))
	case h.down:
		events = append(events, h.say("-sdown", h.master), h.say("-odown", h.master))
	}
	h.down = false
	known, replicas := old.replicas(), now.replicas()
	anew := another && !slices.ContainsFunc(replicas, func(r Node) bool { return !includes(known, r.ID) })
	for _, r := range replicas {
		if anew || !includes(known, r.ID) {
			events = append(events, h.say("+slave", func(t bool) string { return h.instance("slave", r.address(t).String(), r.address(t), t) }))
		}
	}
	for _, r := range known {
		if r.ID != p.ID && !includes(replicas, r.ID) {
			events = append(events, h.say("+sdown", func(t bool) string { return h.instance("slave", r.address(t).String(), r.address(t), t) }))
		}
	}
	had := old.sentinels(h.self)
	for _, s := range now.sentinels(h.self) {
		if !includes(had, s.ID) {
			events = append(events, h.say("+sentinel", func(t bool) string {
				return h.instance("sentinel", runID(h.name, s.ID), splitAddress(s.Sentinel), t)
			}))
		}
	}
	return events
}

func includes(nodes []Node, id string) bool {
	return slices.ContainsFunc(nodes, func(n Node) bool { return n.ID == id })
}

func (h *history) say(channel string, text func(overTLS bool) string) event {
	return event{channel, text(false), text(true)}
}

// master names the last primary as Redis's events do.
func (h *history) master(overTLS bool) string {
	a := h.led.address(overTLS)
	return strings.Join([]string{"master", h.name, a.host, a.port}, " ")
}

// instance names another node.
func (h *history) instance(kind, name string, at address, overTLS bool) string {
	m := h.led.address(overTLS)
	return strings.Join([]string{kind, name, at.host, at.port, "@", h.name, m.host, m.port}, " ")
}
