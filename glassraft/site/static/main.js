// The page's entry point. Each module connects itself to the bridge when it is imported.
// The surface comes first, because Python needs its size before a window opens.

import "./surface.js";
import "./page.js";
import "./lesson.js";
import "./contents.js";
import "./failure.js";
import "./inspection.js";
import "./progress.js";
import "./first_picture.js";
import "./address.js";
import "./run_files.js";
import "./lab.js";
