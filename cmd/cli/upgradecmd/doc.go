// Package upgradecmd implements `redoubt upgrade`.
package upgradecmd
