package webstyle

import _ "embed" // for the stylesheet

// CSS is the shared stylesheet. A page must include it before its own rules.
//
//go:embed base.css
var CSS string
