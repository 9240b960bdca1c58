// Package devcmd implements `redoubt dev`: its flags, its welcome text and the hidden command for its child nodes.
// Package dev runs the servers.
package devcmd
