"""A function that builds the playground's model for a lab solution."""

from glassraft.gui.playback.playground_state import PlaygroundDisplayState


def model_of(playground):
    return PlaygroundDisplayState(playground).model
