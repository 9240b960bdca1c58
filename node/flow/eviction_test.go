package flow

import (
	"slices"
	"testing"
	"time"
)

func TestVictims(t *testing.T) {
	const m = 1 << 20
	deaf := func(size int64) Holder { return Holder{Replies: size * m, RepliesStalled: Patience, Sending: true} }
	idle := func(size int64) Holder { return Holder{Input: size * m, InputStalled: Patience} }
	with := func(h Holder, change func(*Holder)) Holder {
		change(&h)
		return h
	}
	wrote, unheard, overdrawn := func(h *Holder) { h.Wrote, h.Owed = true, h.Replies }, func(h *Holder) { h.Unheard = true }, func(h *Holder) { h.Overdrawn = true }
	for name, c := range map[string]struct {
		commands, requests time.Duration
		holders            []Holder
		want               []int
	}{
		"no client has waited long":       {commands: Patience / 2, holders: []Holder{deaf(100)}},
		"the largest are enough":          {commands: Patience, holders: []Holder{deaf(20), deaf(45), deaf(35), deaf(10)}, want: []int{1, 2}},
		"the budget moves":                {commands: time.Hour, holders: []Holder{deaf(40), {Replies: 70 * m}}},
		"requests leave little to move":   {commands: Patience, holders: []Holder{deaf(30), {Input: 90 * m}}, want: []int{0}},
		"a write's reply stays":           {commands: time.Hour, holders: []Holder{with(deaf(50), wrote), deaf(30), deaf(20)}, want: []int{1}},
		"also alone for long":             {holders: []Holder{{Replies: 100 * m, Owed: 100 * m, Wrote: true, RepliesStalled: time.Hour}}},
		"a protected client stays":        {commands: Patience, holders: []Holder{with(deaf(100), func(h *Holder) { h.Protected = true })}},
		"an unheard pipeline gets a turn": {commands: Patience, holders: []Holder{with(deaf(100), unheard)}},
		"but not for long":                {commands: 2 * Patience, holders: []Holder{with(deaf(100), unheard)}, want: []int{0}},
		"idle input stops no command":     {commands: Patience, holders: []Holder{idle(100)}},
		"idle input stops requests":       {requests: Patience, holders: []Holder{idle(40), idle(60)}, want: []int{1}},
		"a stalled overdraft":             {requests: Patience, holders: []Holder{{Input: 100 * m}, with(idle(1), overdrawn)}, want: []int{1}},
		"an overdraft that reads":         {requests: Patience, holders: []Holder{{Input: 100 * m}, {Input: m, InputStalled: Patience, Sending: true, Overdrawn: true}}},
		"alone for long":                  {holders: []Holder{{Replies: 100 * m, RepliesStalled: LonePatience}}, want: []int{0}},
		"alone within the limit":          {holders: []Holder{{Replies: 99 * m, RepliesStalled: time.Hour}}},
	} {
		p := Pressure{Limit: 100 * m, Allowance: maxAllowance, Lone: LonePatience, CommandWaited: c.commands, RequestWaited: c.requests}
		for _, h := range c.holders {
			p.Total += h.Input + h.Replies
			p.Replies += h.Replies
		}
		if got := p.Victims(c.holders); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestPausedWritersAreEvictedOnlyAsObstructions(t *testing.T) {
	const m = 1 << 20
	paused := func(size int64, obstructed time.Duration) Holder {
		return Holder{Replies: size * m, Owed: size * m, Wrote: true, Sending: true, RepliesStalled: time.Hour, Obstructed: obstructed}
	}
	subscriber, overdrawn := paused(60, WritePatience), paused(1, WritePatience)
	subscriber.Owed, overdrawn.Overdrawn, overdrawn.InputStalled = m, true, time.Hour
	for name, c := range map[string]struct {
		waits               Pressure
		holders             []Holder
		obstructions, evict []int
	}{
		"no client waits":           {holders: []Holder{paused(60, WritePatience)}},
		"readers have the rest":     {waits: Pressure{CommandWaited: time.Hour, RequestWaited: time.Hour}, holders: []Holder{paused(90, WritePatience)}},
		"other writes keep it full": {waits: Pressure{WriteWaited: time.Hour}, holders: []Holder{paused(49, WritePatience), {Replies: 20 * m, Owed: 20 * m, Wrote: true}}},
		"not yet":                   {Pressure{WriteWaited: time.Hour}, []Holder{paused(30, WritePatience-CheckEvery), paused(20, 0)}, []int{0, 1}, nil},
		"as few as it takes":        {Pressure{WriteWaited: CheckEvery}, []Holder{paused(20, WritePatience), paused(35, WritePatience)}, []int{0, 1}, []int{1}},
		"messages stop readers":     {Pressure{CommandWaited: CheckEvery}, []Holder{subscriber}, []int{0}, []int{0}},
		"an overdraft stops all":    {Pressure{RequestWaited: CheckEvery}, []Holder{overdrawn}, []int{0}, []int{0}},
	} {
		p := c.waits
		p.Limit, p.Allowance, p.Lone = 100*m, maxAllowance, LonePatience
		for _, h := range c.holders {
			p.Total += h.Replies
			p.Replies += h.Replies
		}
		if obstructions, evict := p.Obstructions(c.holders), p.Victims(c.holders); !slices.Equal(obstructions, c.obstructions) || !slices.Equal(evict, c.evict) {
			t.Errorf("%s: %v are in the way, and %v are evicted", name, obstructions, evict)
		}
	}
}

func TestOverflowSparesWrites(t *testing.T) {
	const m = 1 << 20
	holders := []Holder{{Replies: 100 * m, Wrote: true}, {Replies: 80 * m}, {Replies: 75 * m}}
	for replies, want := range map[int64][]int{250 * m: nil, 255 * m: {1}} {
		if got := (Pressure{Limit: 100 * m, Replies: replies}).OverflowVictims(holders); !slices.Equal(got, want) {
			t.Errorf("at %d bytes: %v, want %v", replies, got, want)
		}
	}
}

func TestPatienceIsShortAfterAnEviction(t *testing.T) {
	const m = 1 << 20
	holders := []Holder{
		{Replies: 30 * m, RepliesStalled: ShortPatience},
		{Replies: 30 * m, RepliesStalled: ShortPatience},
		{Replies: 30 * m, RepliesStalled: Patience, Wrote: true},
		{Replies: 30 * m},
	}
	for _, c := range []struct {
		sender, reader bool
		want           []int
	}{{}, {sender: true}, {reader: true, want: []int{0, 1}}} {
		p := Pressure{Limit: 100 * m, Total: 120 * m, Replies: 120 * m, Lone: LonePatience, CommandWaited: Patience, RequestWaited: Patience}
		p.SenderEvicted, p.ReaderEvicted = c.sender, c.reader
		if got := p.Victims(holders); !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
