package servercmd

import (
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
)

// formerNote lists the former endpoint addresses.
func formerNote(s home.Shared) string {
	if len(s.Former()) == 0 {
		return ""
	}
	return "Former endpoint addresses that still work: " + strings.Join(s.Former(), ", ") + ". `redoubt server set --drop-endpoint-address NAME` drops one.\n"
}

// addressNote warns that URLs are not redundant without a shared address.
func addressNote(s home.State) string {
	if s.Shared.EndpointAddress != "" {
		return ""
	}
	return "No --endpoint-address is set, so a URL names one server and fails with it.\n" +
		"`redoubt cluster connection NAME` shows how applications use all servers.\n"
}

// zoneNote accompanies a join command, which cannot know the new machine's zone.
func zoneNote(s home.State) string {
	if !s.Self.HasZone() {
		return ""
	}
	return "Add --az with that machine's zone. It cannot be set after the join.\n"
}

// missingZoneNote warns a server that has joined without a zone, although others have one.
func missingZoneNote(s home.State) string {
	if s.Self.HasZone() || !slices.ContainsFunc(s.View.Machines, roster.Machine.HasZone) {
		return ""
	}
	return "Warning: other servers have a zone, but this one joined without --az, so it counts as a zone of its own.\n" +
		"To correct that, run `redoubt server remove " + s.Self.Name + "` on another server, and join again with a new token and --az.\n"
}
