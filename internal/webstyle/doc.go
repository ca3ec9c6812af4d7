// Package webstyle has the stylesheet that all of Holdfast's web pages share: reports, the console,
// the gallery of runs and `holdfast play`. It defines the colours for light and dark mode, type,
// tables, controls and badges. Each page adds only its own layout.
//
// The stylesheet loads no fonts, images or other files, so that a report can inline it and remain a
// single file, and so that it works under a Content-Security-Policy of default-src 'none'.
package webstyle
