// Package exportcmd implements `redoubt export`. The work is done by package exporter.
package exportcmd
