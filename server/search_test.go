package server

import (
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/servertest"
)

func TestNewerViewKeepsTheAddressesThatAnswered(t *testing.T) {
	s, beat := servertest.Answering("a b"), servertest.Voters(1, "a b c")
	s.View, beat.Revision = servertest.Voters(1, "a b"), 9
	for _, m := range s.Machines {
		m.EtcdPort += 100
		s.View = s.Relocated(m)
	}
	got := newestView(s.Machines[0], s, founding.Heartbeats{1: {View: beat}}).Endpoints()
	if want := append(s.Endpoints(), beat.Machines[2].ClientURL()); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlyCheckedDataIsAWitness(t *testing.T) {
	s := servertest.Answering("worker")
	if s.Statuses["copy"] = (roster.Status{HasData: true, Unvetted: true}); hasWitness(s) {
		t.Error("an unchecked copy or a worker is a witness")
	}
	if s.Statuses["running"] = (roster.Status{HasData: true}); !hasWitness(s) {
		t.Error("a running voter is no witness")
	}
}
