// Package nodeconn connects a command to a node as a Redis client, with the flags of redis-cli. If the node has
// reached maxclients, the connection falls back to the node's reserve.
package nodeconn
