// Package daemon has the flags that several long-running commands share, and reads them as a server's child would.
package daemon
