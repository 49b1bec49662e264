"""The popups, and the banner with the lab's verdict."""
