// Entry point: re-render the page whenever the local Slack reports a change.

import "./people.js";
import "./nodes.js";
import "./services.js";
import "./trouble.js";
import "./conversation.js";
import "./modal.js";
import "./composer.js";
import "./tour.js";
import "./wire.js";
import { refresh, withToken } from "./sim.js";

const events = new EventSource(withToken("/sim/events"));
events.addEventListener("message", refresh);
events.addEventListener("error", refresh); // displays the connection error
refresh();
